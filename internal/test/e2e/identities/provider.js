// An OpenID provider at $ISSUER for the console at $CONSOLE. It signs in any address without a
// password. Its pages replace those of the library, which load fonts from the internet.
import { text } from "node:stream/consumers";
import Provider from "oidc-provider";

const { ISSUER, CONSOLE } = process.env;

const provider = new Provider(ISSUER, {
  clients: [
    {
      client_id: "scribe",
      client_secret: "test-secret",
      redirect_uris: [`${CONSOLE}/oauth2/callback`],
    },
  ],
  pkce: { required: () => true },
  claims: { email: ["email", "email_verified"], profile: ["name"] },
  conformIdTokenClaims: false, // puts the address into the ID token
  features: { devInteractions: { enabled: false } },
  findAccount(_, sub) {
    const [email, remark] = sub.split(" ");
    return {
      accountId: sub,
      claims: () => ({ sub, email, email_verified: remark !== "unverified" }),
    };
  },
  renderError(ctx, error) {
    ctx.body = error;
  },
});

provider.use(async (ctx, next) => {
  if (!ctx.path.startsWith("/interaction/")) return next();
  if (ctx.method === "GET") {
    ctx.body = '<form method="post"><label>Account <input name="account"></label></form>';
    return;
  }

  const accountId = new URLSearchParams(await text(ctx.req)).get("account");
  const grant = new provider.Grant({ accountId, clientId: "scribe" });
  grant.addOIDCScope("openid email profile");
  const result = { login: { accountId }, consent: { grantId: await grant.save() } };
  ctx.redirect(await provider.interactionResult(ctx.req, ctx.res, result));
});

const { hostname, port } = new URL(ISSUER);
provider.listen(Number(port), hostname);
