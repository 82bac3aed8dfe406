namespace Quicksilver.FeatureManagement;

/// <summary>A definition cannot be used. The message completes "the flag is invalid:", and can quote the definition.</summary>
/// <param name="withoutValues">The same for a log, if the message quotes the definition.</param>
internal sealed class InvalidFlagException(string message, string? withoutValues = null) : FormatException(message)
{
    public string WithoutValues => withoutValues ?? Message;
}
