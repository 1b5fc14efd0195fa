/** Identifies the user of a request and the auth revision at which the member accepted it. */
export interface Identity {
  readonly username: string;
  /** 0 means that the request is not authenticated. */
  readonly authRevision: number;
}

export const anonymous: Identity = { username: '', authRevision: 0 };

/** An entry with this auth revision is never too old. Only a member sets it, after it has checked the user. */
export const timelessAuthRevision = Number.MAX_SAFE_INTEGER;

/** The user and the role with this name have all permissions. */
export const rootName = 'root';
