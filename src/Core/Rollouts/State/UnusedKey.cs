using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>A key whose latest change a reader has applied, but has not put to use.</summary>
/// <param name="Key">The whole key, as text.</param>
/// <param name="DueAt">
/// When a scheduled flag will next change by itself, in Unix milliseconds. 0 if the application has not read the key since its change.
/// </param>
[GenerateSerializer, Immutable, Alias("qs.UnusedKey")]
internal readonly record struct UnusedKey([property: Id(0)] string Key, [property: Id(1)] long DueAt = 0);
