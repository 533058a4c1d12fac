/** The parts of the AWS SDK that are in use. The build bundles only these, so import no value from the SDK directly. */
export {
  DeleteObjectCommand,
  GetObjectCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  S3Client,
  S3ServiceException,
} from "@aws-sdk/client-s3";
export { loadConfig, loadSharedConfigFiles } from "@smithy/core/config";
