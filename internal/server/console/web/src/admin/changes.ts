export { useChanges } from "../ui/index.js";
