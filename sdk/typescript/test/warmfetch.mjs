// Node.js 20 loads its HTTP parser during the first fetch of a process. If the server closes the
// connection meanwhile, that fetch never settles, and the client waits for its whole timeout.
// Scenarios kill nodes at any moment, so a driver makes its first fetch here.
import { once } from "node:events";
import { createServer } from "node:http";

const server = createServer((_, response) => response.end()).listen(0, "127.0.0.1");
await once(server, "listening");
const response = await globalThis.fetch(`http://127.0.0.1:${server.address().port}/`);
await response.arrayBuffer();
server.close();
server.closeAllConnections();
