/** Limits of the gossip decoders. */

/** Most bytes of a member's name, or of the text of an error. */
export const GOSSIP_TEXT_BYTES_MAX = 1024;

/** Most values in a struct, including those of unknown fields and nested ones. */
export const STRUCT_VALUES_MAX = 256;

/** Most decompressed bytes in one datagram, all parts together. */
export const PACKET_INFLATED_BYTES_MAX = 262_144;

/** Most layers around a message in a datagram: checksum, compression, compounds. */
export const PACKET_LAYERS_MAX = 4;

/**
 * Most messages in one datagram, including unreadable ones. Members send a single compound, without compounds in it.
 */
export const PACKET_MESSAGES_MAX = 256;

/** Most unreadable parts in one datagram; the rest is then ignored. Refusing a part takes as long as reading dozens. */
export const PACKET_REFUSED_MAX = 8;

/** Most bytes of a message in a stream. */
export const STREAM_BYTES_MAX = 20_971_520;

/** Most bytes of a decompressed message in a stream. */
export const STREAM_INFLATED_BYTES_MAX = 41_943_040;

/** Maximum compression ratio. Member lists reach 10, or 48 with all-zero metadata; decompression bombs exceed 1,000. */
export const INFLATION_MAX = 100;

/** This many decompressed bytes are always allowed. */
export const INFLATED_BYTES_FREE = 65_536;

/**
 * Most members in one push/pull. The protocol allows 64 times as many, but reading them would block the node for
 * seconds.
 */
export const PUSHED_MEMBERS_MAX = 16_384;
