export { answerFile } from "./answerfile.js";
export { accessKeyFile, verifierKeyFile } from "./reload.js";
export { type TlsOptions, tlsFetch } from "./tls.js";
export { trustFile } from "./trustfile.js";
