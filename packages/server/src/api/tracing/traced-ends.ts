/**
 * Client and server addresses of a request, as OpenTelemetry attributes: the ends of the connection, or behind proxies
 * those in `Forwarded` (RFC 7239) or `X-Forwarded-…`. Anybody can send these headers, so they are only reported, never
 * trusted.
 */
import { shortestIp } from '@kvorum/core/swim/wire/ip-address.js';
import type { SpanAttributes } from '@opentelemetry/api';

/** Length limit in a span for values from clients. */
export const TRACED_CHARS = 256;

/** A request's connection, and its headers about proxies. */
export interface RequestEnds {
  readonly peerAddress: string;
  readonly peerPort: number | undefined;
  /** `Host` or `:authority`. */
  readonly authority: string | undefined;
  readonly header: (name: string) => string | undefined;
}

/** `client.address`, `server.address` and similar; {@link definedOf} leaves out undefined ones. */
export function describeEnds({ peerAddress, peerPort, authority, header }: RequestEnds): SpanAttributes {
  const proxy = firstProxy(header);
  // On a dual-stack socket, an IPv4 address appears as an IPv6 one.
  const peer = shortestIp(peerAddress) ?? peerAddress;
  const server = splitPort(proxy.host ?? authority ?? '');
  return definedOf({
    'client.address': ipOf(proxy.for) ?? peer,
    'network.peer.address': peer,
    'network.peer.port': peer === '' ? undefined : peerPort,
    'server.address': server.host === '' ? undefined : server.host.slice(0, TRACED_CHARS),
    'server.port': server.host === '' ? undefined : server.port,
  });
}

/** The scheme that the client used, according to proxies. */
export function clientScheme(header: RequestEnds['header'], isEncrypted: boolean): string {
  const proto = firstProxy(header).proto?.toLowerCase();
  if (proto === 'http' || proto === 'https') return proto;
  return isEncrypted ? 'https' : 'http';
}

/** Leaves out undefined attributes. */
export function definedOf(attributes: SpanAttributes): SpanAttributes {
  return Object.fromEntries(Object.entries(attributes).filter(([, value]) => value !== undefined));
}

/** Address and port of `address:port`; an IPv6 address may lack brackets. */
export function splitPeer(peer: string): { readonly peerAddress: string; readonly peerPort: number } {
  const colon = peer.lastIndexOf(':');
  return { peerAddress: peer.slice(0, colon), peerPort: Number(peer.slice(colon + 1)) };
}

interface Hop {
  readonly for?: string;
  readonly host?: string;
  readonly proto?: string;
}

function firstProxy(header: RequestEnds['header']): Hop {
  const forwarded = header('forwarded');
  if (forwarded === undefined) {
    const first = (name: string): string | undefined => header(name)?.split(',', 1)[0]?.trim();
    return definedOf({
      for: first('x-forwarded-for'),
      host: first('x-forwarded-host'),
      proto: first('x-forwarded-proto'),
    });
  }
  const [hop = ''] = forwarded.split(',', 1);
  const pairs = hop.split(';').map((pair) => {
    const equals = pair.indexOf('=');
    return [
      pair.slice(0, equals).trim().toLowerCase(),
      pair
        .slice(equals + 1)
        .replaceAll('"', '')
        .trim(),
    ];
  });
  return Object.fromEntries(pairs);
}

/** The IP address of `address`, `address:port` or `[address]:port`; undefined for obfuscated names. */
function ipOf(text: string | undefined): string | undefined {
  return text === undefined ? undefined : (shortestIp(text) ?? shortestIp(splitPort(text).host));
}

function splitPort(text: string): { readonly host: string; readonly port: number | undefined } {
  const [, bracketed, plain, port] = /^(?:\[([^\]]*)\]|([^:]*))(?::(\d{1,5}))?$/.exec(text) ?? [];
  return { host: bracketed ?? plain ?? '', port: port === undefined ? undefined : Number(port) };
}
