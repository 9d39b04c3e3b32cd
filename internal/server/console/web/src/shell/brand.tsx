import { ENDPOINT } from "../api.js";

export function Brand() {
  return (
    <div class="brand">
      <img src={`${ENDPOINT}/ui/icon.svg`} alt="" width={26} height={26} />
      Scribe Ledger
    </div>
  );
}
