import { NO_DURABILITY } from '@kvorum/common/internal';

/** Why no server can run in this process, if it is under the permission model of Node.js. */
export function permissionModelRefusal(): string | undefined {
  return 'permission' in process ? `${NO_DURABILITY.cause}, whatever it allows; ${NO_DURABILITY.remedy}` : undefined;
}
