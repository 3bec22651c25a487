/** The messages between `kvorum demo` and its nodes, over the channel of the child process. */

/** From a node to its supervisor. */
export type FromNode =
  | { readonly type: 'ready'; readonly nodeId: number; readonly clientAddress?: string | undefined }
  /** The node left its cluster or was removed from it, and ends. */
  | { readonly type: 'removed' }
  | { readonly type: 'status'; readonly status: unknown }
  | { readonly type: 'failed'; readonly exitCode: number; readonly code: string; readonly message: string };

/** From the supervisor to a node. A closed channel means `stop`. */
export interface ToNode {
  readonly type: 'stop' | 'status';
}

/** Whether a message, or undefined for a closed channel, means stop. */
export function isStop(message: unknown): boolean {
  return message === undefined || hasType(message, 'stop');
}

export function hasType(message: unknown, type: ToNode['type']): boolean {
  return typeof message === 'object' && message !== null && 'type' in message && message.type === type;
}
