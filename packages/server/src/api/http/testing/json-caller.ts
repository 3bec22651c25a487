/** Calls HTTP routes of a real node that answer with JSON. */

export function callerOf(address: string | undefined, token?: string) {
  return async (request: string, body: string | Uint8Array | null = null, more: Record<string, string> = {}) => {
    const [method = '', path] = request.split(' ');
    const headers = token === undefined ? more : { ...more, authorization: `Bearer ${token}` };
    const answer = await fetch(`http://${address}${path}`, { method, headers, body });
    return { status: answer.status, ...JSON.parse((await answer.text()) || '{}') };
  };
}
