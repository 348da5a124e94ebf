/**
 * Encrypts the files that one node sends to another, whether or not the connection has TLS. The key comes from an X25519
 * exchange and a secret of both nodes, so a recorded transfer stays closed even if that secret becomes known.
 */
import {
  createCipheriv,
  createDecipheriv,
  createHmac,
  createPublicKey,
  diffieHellman,
  generateKeyPairSync,
  hkdfSync,
  type KeyObject,
  timingSafeEqual,
} from 'node:crypto';
import { gunzipSync, gzipSync } from 'node:zlib';
import { CodedError } from '../../../lib/base/index.ts';

const textBytesMax = 256 * 1024 * 1024;
/** Each key encrypts one message. */
const nonce = Buffer.alloc(12);
const cipher = 'aes-256-gcm';
const authTagLength = 16;

/** All texts are base64. */
export interface SealRequest {
  readonly publicKey: string;
  /** The HMAC of the public key under each of the requester's secrets. */
  readonly proofs: readonly string[];
}

export interface Sealed {
  readonly publicKey: string;
  /** Which of the requester's secrets is part of the key. */
  readonly secretIndex: number;
  readonly data: string;
  readonly tag: string;
}

const bytesOf = (text: string): Buffer => Buffer.from(text, 'base64');

function newKeys(): { publicKey: string; privateKey: KeyObject } {
  const { publicKey, privateKey } = generateKeyPairSync('x25519');
  return { publicKey: publicKey.export({ type: 'spki', format: 'der' }).toString('base64'), privateKey };
}

const proofOf = (secret: string, publicKey: string): Buffer =>
  createHmac('sha256', secret).update(`configuration request\n${publicKey}`).digest();

function keyOf(privateKey: KeyObject, theirs: string, secret: string, subject: string): Buffer {
  const publicKey = createPublicKey({ key: bytesOf(theirs), type: 'spki', format: 'der' });
  return Buffer.from(hkdfSync('sha256', diffieHellman({ privateKey, publicKey }), secret, subject, 32));
}

/** `open` throws unless the response was sealed for this request and `subject`, by a node that has one of the secrets. */
export function requestSealed(
  secrets: readonly string[],
  subject: string,
): { request: SealRequest; open: (sealed: Sealed) => string } {
  const { publicKey, privateKey } = newKeys();
  return {
    request: { publicKey, proofs: secrets.map((secret) => proofOf(secret, publicKey).toString('base64')) },
    open({ publicKey: theirs, secretIndex, data, tag }) {
      const secret = secrets[secretIndex];
      if (typeof secret !== 'string') throw new Error('the files are encrypted with an unknown secret');
      const key = keyOf(privateKey, theirs, secret, subject);
      const decipher = createDecipheriv(cipher, key, nonce, { authTagLength }).setAuthTag(bytesOf(tag));
      const packed = Buffer.concat([decipher.update(bytesOf(data)), decipher.final()]);
      return gunzipSync(packed, { maxOutputLength: textBytesMax }).toString();
    },
  };
}

/** Throws CodedError if the requester has none of the secrets. */
export function seal(
  text: string,
  request: SealRequest,
  secrets: readonly string[],
  subject: string,
): Sealed {
  for (const secret of secrets) {
    const own = proofOf(secret, request.publicKey);
    const secretIndex = request.proofs
      .map(bytesOf)
      .findIndex((proof) => proof.length === own.length && timingSafeEqual(proof, own));
    if (secretIndex < 0) continue;
    const { publicKey, privateKey } = newKeys();
    const encrypting = createCipheriv(cipher, keyOf(privateKey, request.publicKey, secret, subject), nonce);
    const data = Buffer.concat([encrypting.update(gzipSync(text, { level: 1 })), encrypting.final()]);
    return {
      publicKey,
      secretIndex,
      data: data.toString('base64'),
      tag: encrypting.getAuthTag().toString('base64'),
    };
  }
  throw new CodedError(
    'bad_request',
    'the nodes have no secret in common; run them as one user, or set --cluster.secret-file',
  );
}
