namespace Quicksilver.Core;

/// <summary>What is written, as far as it decides which options it may have.</summary>
internal enum WriteKind
{
    Unspecified = 0,
    Put = 1,
    Delete = 2,
    Commit = 3,
}
