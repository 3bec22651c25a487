/** Makes this version's workers choose their own jobs, as those of earlier versions do. */
import type { Connections } from '@kvorum/client';
import { CLAIM_LEVEL } from '@kvorum/client/internal/kv/claims.js';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';

/** Connections whose servers seem to lack the feature level of claims, while `isOld` is true. */
export function withoutClaims(connections: Connections, isOld = () => true): Connections {
  return {
    open(address, tokenFor) {
      const channel = connections.open(address, tokenFor);
      const unary = channel.unary.bind(channel);
      channel.unary = (path, request, options) => {
        const answer = unary(path, request, options);
        if (!isOld()) return answer;
        if (path === kvMethods.getServers.path) return lowered(kvMethods.getServers.response, answer);
        return path === kvMethods.getShards.path ? lowered(kvMethods.getShards.response, answer) : answer;
      };
      return channel;
    },
  };
}

async function lowered<Answer extends { readonly featureLevel: number }>(
  codec: { decode(bytes: Uint8Array): Answer; encode(answer: NoInfer<Answer>): Uint8Array },
  bytes: Promise<Uint8Array>,
): Promise<Uint8Array> {
  const answer = codec.decode(await bytes);
  return codec.encode({ ...answer, featureLevel: Math.min(answer.featureLevel, CLAIM_LEVEL - 1) });
}
