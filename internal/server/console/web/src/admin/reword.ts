/** Replaces the advice in an error of the node, which names a field of the API, with the console's. */
export function reword(error: unknown, advice: string, replacement: string): unknown {
  if (!(error instanceof Error) || !error.message.includes(advice)) return error;
  return new Error(error.message.replace(advice, replacement), { cause: error });
}
