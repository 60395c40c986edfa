/** Configures the clients of AWS's SDK: they print nothing, try once, and guess nothing from the machine. */
import type { S3ClientConfig } from '@aws-sdk/client-s3';
import { S3Client } from '@aws-sdk/client-s3';
import type { S3Settings } from './settings.ts';

// The notice about future versions of the SDK does not concern Kvorum's users, and has no other switch.
process.env['AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED'] ??= 'true';

const ignore = (): void => undefined;
/** Without a logger, the SDK prints its warnings to the console. */
export const logger = { debug: ignore, info: ignore, warn: ignore, error: ignore };

/** The defaults mode "auto" would ask the instance metadata service for the region. */
export const SDK_CONFIG = { defaultsMode: 'standard', retryMode: 'standard', maxAttempts: 1, logger } as const;

export function sdkClientOf({ region, endpoints }: S3Settings, config: S3ClientConfig): S3Client {
  const client = new S3Client({
    ...SDK_CONFIG,
    ...endpoints,
    region,
    ignoreConfiguredEndpointUrls: true,
    // Many compatible stores lack host names for buckets, the newer checksums, and "Expect".
    forcePathStyle: endpoints.endpoint !== undefined,
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    expectContinueHeader: false,
    ...config,
  });
  // The SDK would refuse a region such as "my_site", which a compatible store may have.
  client.config.region = () => Promise.resolve(region);
  return client;
}
