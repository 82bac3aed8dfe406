using Orleans.Concurrency;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>Takes the reports of clients and embedded replicas (key: 0).</summary>
[Alias("qs.IReport")]
internal interface IReportGrain : IGrainWithIntegerKey, IExternalContract
{
    const string Type = "qs.report";

    /// <summary>Returns why the report is rejected, or null.</summary>
    /// <param name="keyspace">The name that the reader asks for.</param>
    [Alias("Take"), AlwaysInterleave]
    ValueTask<string?> Take(KeyspaceName keyspace, ReaderReport report);
}
