// The options with which Node runs the server. The second line of bin/etcd repeats them, and says why.
module.exports = ["--min-semi-space-size=4", "--max-semi-space-size=32", "--inspect-publish-uid=stderr"];
