/** Checks whether a request is a gRPC request (gRPC over HTTP/2, "Requests"). */

const GRPC_TYPE = 'application/grpc';

/** `application/grpc`, also with a format (`+proto`) or parameters. `application/grpc-web` is another protocol. */
export function isGrpcContentType(text: string): boolean {
  if (text === GRPC_TYPE || text === 'application/grpc+proto') return true;
  const lower = text.toLowerCase();
  if (!lower.startsWith(GRPC_TYPE)) return false;
  const next = lower.charAt(GRPC_TYPE.length);
  return next === '' || next === '+' || next === ';';
}
