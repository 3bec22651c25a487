/** Headers that HTTP and gRPC share. */

/** In a request: the id of the history that the client knows, in decimal digits. Another history refuses the request. */
export const historyIdHeader = 'kvorum-history-id';
