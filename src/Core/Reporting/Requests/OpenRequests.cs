namespace Quicksilver.Core;

/// <summary>A request that has begun.</summary>
internal sealed class OpenRequest(long began)
{
    private int _isCounted;

    public long Began => began;

    /// <summary>Null until routing has found the operation.</summary>
    public OperationCounter? Operation { get; set; }

    public bool IsGrainCall { get; set; }

    /// <summary>For a grain call that hangs: how many answers its operation had given when that was noticed.</summary>
    public long AnswersWhenStuck { get; set; }

    /// <summary>A connection or an upload lasts as long as its caller likes, so its duration says nothing.</summary>
    public bool IsLongLived { get; private set; }

    /// <summary>Blazor publishes no end for an event whose component has just been removed.</summary>
    public bool MayNeverEnd { get; set; }

    /// <summary>Null until routing has found the endpoint, and again while an error page runs.</summary>
    public EndpointName? Endpoint { get; set; }

    /// <summary>The method of an HTTP request.</summary>
    public string Method { get; set; } = "";

    /// <summary>The outcome of a gRPC call, whose HTTP status is always 200.</summary>
    public RequestOutcome Outcome { get; set; }

    /// <summary>Where <see cref="OpenRequests"/> keeps the request.</summary>
    public (List<OpenRequest>? List, int Index) Place { get; set; }

    /// <summary>A cancellation is how an endless stream ends, so it is a failure only if the operation is known to end by itself.</summary>
    public RequestOutcome OutcomeIfCancelled =>
        !IsLongLived && Operation?.Usual.IsKnown == true ? RequestOutcome.Failed : RequestOutcome.ClientError;

    public void MarkLongLived()
    {
        IsLongLived = true;
        OpenRequests.Remove(this);
    }

    /// <summary>Returns true only once, so that a request which was counted while it hung is not counted again when it ends.</summary>
    public bool TryClaim() => Interlocked.Exchange(ref _isCounted, 1) == 0;
}

/// <summary>The requests that have not ended. Each processor has its own list, so that threads rarely wait. It is thread-safe.</summary>
internal sealed class OpenRequests
{
    private readonly List<OpenRequest>[] _lists = [.. Enumerable.Range(0, Environment.ProcessorCount).Select(_ => new List<OpenRequest>())];

    public void Add(OpenRequest request)
    {
        var list = _lists[Thread.GetCurrentProcessorId() % _lists.Length];
        lock (list)
        {
            request.Place = (list, list.Count);
            list.Add(request);
        }
    }

    /// <summary>Does nothing for a request that was removed before.</summary>
    public static void Remove(OpenRequest request)
    {
        if (request.Place.List is not { } list)
        {
            return;
        }

        lock (list)
        {
            if (request.Place.List is not null)
            {
                var last = list[^1];
                list[request.Place.Index] = last;
                last.Place = request.Place;
                list.RemoveAt(list.Count - 1);
                request.Place = default;
            }
        }
    }

    public List<OpenRequest> ToList()
    {
        var all = new List<OpenRequest>();
        foreach (var list in _lists)
        {
            lock (list)
            {
                all.AddRange(list);
            }
        }

        return all;
    }
}
