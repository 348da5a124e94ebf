/**
 * Turns OTLP requests into write batches. Its cache holds what the rules and the sender's tenant and selectors have made of
 * each data point, so other rules or another sender need another decoder.
 */
import type { WriteBatch } from '../../../lib/model/index.ts';
import type { RemoteWriteOptions } from '../decode_write.ts';
import { WriteAssembly } from '../write_assembly.ts';
import { admission, mayMergeSeries, type WriteRules } from '../write_rules.ts';
import type { OtlpRules } from './family.ts';
import { KnownPoints } from './known_points.ts';
import { type FitTargetInfo, targetInfoFitter } from './target_info.ts';
import { type DecodedOtlp, Translation } from './translate.ts';

export interface OtlpDecoderOptions
  extends Pick<RemoteWriteOptions, 'hashSeed' | 'cacheBytes' | 'placement'> {
  readonly rules: OtlpRules;
  readonly sender: WriteRules;
}

export class OtlpDecoder {
  readonly #options: OtlpDecoderOptions;
  readonly #assembly: WriteAssembly;
  readonly #fitTargetInfo: FitTargetInfo;
  #points: KnownPoints | undefined;

  constructor(options: OtlpDecoderOptions) {
    this.#options = options;
    this.#assembly = new WriteAssembly({ ...options, findsCollisions: mayMergeSeries(options.sender) });
    this.#fitTargetInfo = targetInfoFitter(options.sender);
  }

  /** Takes a result of `readOtlpBody`. What cannot be translated is counted. Throws RemoteRequestError: `message_malformed`. */
  decode(request: Uint8Array): DecodedOtlp {
    const { hashSeed, rules, sender } = this.#options;
    const assembly = this.#assembly;
    this.#points ??= new KnownPoints(assembly.known, hashSeed, rules, admission(sender));
    assembly.begin();
    try {
      return new Translation(request, assembly, this.#points, rules, this.#fitTargetInfo).run();
    } finally {
      assembly.known.attachedBytes = this.#points.heldBytes;
      if (assembly.isCacheObsolete) {
        assembly.forget();
        this.#points = undefined;
      }
    }
  }

  get heldBytes(): number {
    return this.#assembly.heldBytes;
  }

  /** Called once the batch is stored or abandoned. `isHeld`: its columns may still be read. */
  settled(batch: WriteBatch, isHeld: boolean): void {
    this.#assembly.settled(batch, isHeld);
  }
}
