/** An entry of a list of servers, for tests that give each shard its own leader. */
import type { ServerInfo } from '../servers/endpoint.js';

/** The id of the follower is the first letter of its address. */
export function followerAt(address: string): ServerInfo {
  return {
    id: address.charAt(0),
    address,
    isLeader: false,
    role: 'follower',
    zone: '',
    version: '',
    isConnected: true,
  };
}
