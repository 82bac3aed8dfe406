// Keys that `qs apply` wrote. Their metadata is a mark, whose format ApplyMark.cs defines.
import { bytesOf, fromBase64, toText } from '../bytes';
import { Badge } from '../look';
import { Shown } from '../shown';
import './keys.css';

/** Bytes, or base64. */
export type Metadata = Uint8Array | string | null | undefined;

const markFormat = /^qs-apply (?<owner>[^ ]*?)\+* sha256:[^ ]{64}(?: (?<note>.*?))??(?: qs-input:[^ :]*:(?<path>[^ ]*))?$/s;

export function markOf(metadata: Metadata): { owner?: string; note?: string; path?: string } | null {
    const bytes = typeof metadata === 'string' ? fromBase64(metadata) : metadata;
    return markFormat.exec(toText(bytes ?? new Uint8Array()) ?? '')?.groups ?? null;
}

export const GitBadge = () => <Badge tone="active">From git</Badge>;

/** Says where a key comes from, and what becomes of a change that is made here. Other keys get nothing. */
export function GitNotice({ metadata, isDeleting = false }: { metadata: Metadata; isDeleting?: boolean }) {
    const mark = markOf(metadata);
    if (mark === null) {
        return null;
    }

    // A path that is too long for a mark is stored as `#` and its hash.
    const { owner, note, path } = mark;
    return (
        <div class="from-git" role="note">
            <div class="bar">
                <GitBadge />
                {path && !path.startsWith('#') && <code><Shown of={bytesOf(path)} /></code>}
                {owner && <small>Owner: <Shown of={owner} /></small>}
                {note && <small>Note: <Shown of={note} /></small>}
            </div>
            <p>
                {isDeleting ? 'Remove it from' : 'Make your change in'} the repository too, or the next <code>qs apply</code> reports it as drift.
            </p>
        </div>
    );
}
