namespace Quicksilver.Model;

/// <summary>A JSON schema as one feature level understands it. Immutable.</summary>
internal interface IValueSchema
{
    /// <summary>As it was read.</summary>
    string Text { get; }

    /// <summary>What is wrong, to be read behind the name of the value; null if nothing is.</summary>
    /// <param name="json">Valid JSON, see <see cref="JsonText"/>.</param>
    /// <param name="work">Steps that may be taken. Below 0: they were not enough, and the answer means nothing.</param>
    string? ProblemOf(ReadOnlySpan<byte> json, ref int work);
}
