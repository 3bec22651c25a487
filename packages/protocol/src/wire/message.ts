/** Types of generated messages, codecs and method tables. */

/** The input of an encoder: any fields of the message; missing ones get their defaults. Byte fields are copied. */
export type Init<T> = T extends Uint8Array | string | number | bigint | boolean | undefined
  ? T
  : T extends readonly (infer Item)[]
    ? readonly Init<Item>[]
    : { readonly [Field in keyof T]?: Init<T[Field]> | undefined };

/** The bytes of a nested message, in its place in the input of an encoder. Only encoders can use the result. */
export function encoded<T>(bytes: Uint8Array): Init<T> {
  return bytes as Init<T>;
}

/** Encodes and decodes one type of message. */
export interface MessageCodec<T> {
  encode(message: Init<T>): Uint8Array;
  /** Byte fields are views of `bytes`: copy them to keep them. Throws `ProtoError`. */
  decode(bytes: Uint8Array): T;
}

/** A method of a service. */
export interface MethodShape<Request, Response> {
  /** `/package.Service/Method` */
  readonly path: string;
  readonly kind: 'unary' | 'serverStream' | 'clientStream' | 'bidi';
  readonly request: MessageCodec<Request>;
  readonly response: MessageCodec<Response>;
}
