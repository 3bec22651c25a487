/** Headers that HTTP and gRPC share. */

/** In a request: the id of the history that the client knows, in decimal digits. Another history refuses the request. */
export const historyIdHeader = 'kvorum-history-id';

/** In the response to a gRPC list of several slots: the cursor that continues it, or starts a watch after it. */
export const cursorHeader = 'kvorum-cursor';
