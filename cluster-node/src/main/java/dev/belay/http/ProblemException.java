package dev.belay.http;

/** Aborts the handling of an API request, so that the client receives the given {@link Problem}. */
public final class ProblemException extends RuntimeException {
    private final transient Problem problem;
    private final boolean isTimeout;

    public ProblemException(Problem problem) {
        this(problem, problem.code() == Problem.Code.NOT_RESPONDING);
    }

    /**
     * Creates the exception.
     *
     * @param isTimeout whether the problem may only be that a node did not respond in time
     */
    public ProblemException(Problem problem, boolean isTimeout) {
        // Omit the stack trace, because this exception is an expected error response, not a bug.
        super(problem.detail(), null, false, false);
        this.problem = problem;
        this.isTimeout = isTimeout;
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

    public boolean isTimeout() {
        return isTimeout;
    }
}
