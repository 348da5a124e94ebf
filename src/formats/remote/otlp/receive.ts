/** Decodes and translates an OTLP request body. */
import type { WriteRules } from '../write_rules.ts';
import { decodeOtlp, type OtlpBody } from './decode.ts';
import { type OtlpRules, type TranslatedOtlp, translateOtlp } from './translate.ts';

/** Rejects with RemoteRequestError when the body can't be read; what can't be translated is counted. */
export async function receiveOtlp(
  body: OtlpBody,
  rules: OtlpRules,
  sender?: WriteRules,
): Promise<TranslatedOtlp> {
  return translateOtlp(await decodeOtlp(body), rules, sender);
}
