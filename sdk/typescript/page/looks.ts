// Applies the `looks` block. Verifiers do not check it, so it must be safe with a forger's content:
// it cannot hide, add or move text, or change the colors of a verdict. Invalid settings are ignored.

const SURFACES = ["page", "card", "line"];
const INKS = ["text", "muted", "link"];
/** Bounds on luminance, which give any ink a contrast of 4.5 on any surface, also in page.css. */
const SCHEMES = {
  light: (l: number, isInk: boolean) => (isInk ? l <= 0.12 : l >= 0.72),
  dark: (l: number, isInk: boolean) => (isInk ? l >= 0.36 : l <= 0.04),
};
const FONTS = ["system-ui", "sans-serif", "serif", "Arial", "Georgia", "Helvetica", "Verdana"];
/** The least and the greatest values, in rem. */
const LENGTHS = {
  size: [0.875, 1.25],
  gap: [1, 3],
  cell: [0.2, 1],
  radius: [0, 1],
  width: [60, 100],
};

type Settings = Partial<Record<string, unknown>>;

export function applyLooks(json: string): void {
  let looks: Settings;
  try {
    looks = Object(JSON.parse(json)) as Settings;
  } catch {
    return;
  }
  const [sheet] = document.styleSheets;
  const set = (name: string, value: string, media = "screen") =>
    sheet.insertRule(`@media ${media}{:root{--${name}:${value}}}`, sheet.cssRules.length);
  for (const font of FONTS) if (font === looks.font) set("font", font, "all");
  for (const [name, [least, most]] of Object.entries(LENGTHS)) {
    const n = looks[name];
    if (typeof n === "number") set(name, `${Math.min(Math.max(n, least), most)}rem`);
  }
  for (const [scheme, isLegible] of Object.entries(SCHEMES)) {
    for (const name of [...SURFACES, ...INKS]) {
      const color = (Object(looks[scheme]) as Settings)[name];
      if (typeof color !== "string" || !/^#[\da-f]{6}$/i.test(color)) continue;
      if (isLegible(luminanceOf(color), INKS.includes(name)))
        set(name, color, `screen and (prefers-color-scheme:${scheme})`);
    }
  }
}

/** Returns the relative luminance, as defined by WCAG. */
function luminanceOf(color: string): number {
  return [0.2126, 0.7152, 0.0722].reduce((sum, weight, i) => {
    const c = parseInt(color.slice(1 + 2 * i, 3 + 2 * i), 16) / 255;
    return sum + weight * (c <= 0.04045 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4);
  }, 0);
}
