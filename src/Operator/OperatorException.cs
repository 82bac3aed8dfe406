namespace Quicksilver.Operator;

/// <summary>Something that the operator needs is missing or wrong. The message goes into its status, and it tries again.</summary>
internal sealed class OperatorException(string message, Exception? inner = null) : Exception(message, inner);
