package dev.belay.http;

/** Aborts the handling of an API request, so that the client receives the given {@link Problem}. */
public final class ProblemException extends RuntimeException {
    private final transient Problem problem;

    public ProblemException(Problem problem) {
        // Omit the stack trace, because this exception is an expected error response, not a bug.
        super(problem.detail(), null, false, false);
        this.problem = problem;
    }

    public ProblemException(Problem.Code code, String detail, String hint) {
        this(new Problem(code, detail, hint));
    }

    public static ProblemException conflict(String detail, String hint) {
        return new ProblemException(Problem.Code.CONFLICT, detail, hint);
    }

    public static ProblemException invalidParameter(String detail, String hint) {
        return new ProblemException(Problem.Code.INVALID_PARAMETER, detail, hint);
    }

    public Problem problem() {
        return problem;
    }
}
