/** For Kvorum's own packages. These names may change in any release. */
export { surveyMembers } from './api/cluster/survey.ts';
