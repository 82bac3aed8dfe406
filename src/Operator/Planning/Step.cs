namespace Quicksilver.Operator;

/// <summary>What a planner wants done now. Its text is a line of the operator's status.</summary>
internal abstract record Step(string Text)
{
    public sealed record Wait(string For) : Step($"waiting for {For}");

    /// <summary>The values ask for something that the operator will not do.</summary>
    public sealed record Refuse(string Why) : Step(Why);

    public sealed record Scale(string Set, int Replicas) : Step($"scaling {Set} to {Replicas}");

    /// <summary>The StatefulSet then makes the pod again, from its new template.</summary>
    public sealed record Replace(Pod Pod) : Step($"replacing {Pod.Name}");

    /// <summary>Something is missing, and the operator cannot supply it.</summary>
    public sealed record Report(string What) : Step(What);

    /// <summary>Is not a line of the status, so the release can be ready.</summary>
    public sealed record Warn(string What) : Step(What);

    /// <summary>Asks for the <see cref="HubTurn"/>.</summary>
    public sealed record TakeTurn(Pod Pod) : Step($"waiting for the turn to replace {Pod.Name}");

    /// <summary>Sets the label <see cref="MachinePlanner.Label"/>, or removes it for null.</summary>
    public sealed record Mark(Pod Pod, string? Value) : Step($"labelling {Pod.Name}");

    /// <summary>A command of <c>qs</c>.</summary>
    /// <param name="Subject">The hub or a region. Each has one command at a time.</param>
    /// <param name="Line">Its arguments, separated by spaces.</param>
    public sealed record Run(string Subject, string Line) : Step($"running qs {Line}")
    {
        /// <summary>Under this key its success is remembered, until the operator restarts.</summary>
        public string? Key { get; init; }
    }
}
