/** Amazon's own endpoints take the bucket in the host name. */
export function usesPathStyle(endpoint: string | undefined, isVirtualHosted = false): boolean {
  if (!endpoint) return false;
  const url = URL.parse(endpoint);
  if (url === null || !/^https?:$/.test(url.protocol))
    throw new Error(`the S3 endpoint ${endpoint} is not an http:// or https:// URL`);
  return !isVirtualHosted && !/^s3[.-].*amazonaws\.com(\.cn)?$/.test(url.hostname);
}

/** Undefined for Amazon S3. */
export const s3Endpoint = (option: string | undefined): string | undefined =>
  option || process.env['AWS_ENDPOINT_URL_S3'] || process.env['AWS_ENDPOINT_URL'];
