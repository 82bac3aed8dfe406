using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>What metrics and health checks show of a table. The numbers are 0 before its first load.</summary>
internal interface ITableStatus
{
    string Name { get; }

    string? Problem { get; }

    Revision Revision { get; }

    int Count { get; }

    int InvalidCount { get; }
}
