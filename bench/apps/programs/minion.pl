# Serves Minion over HTTP. Each process of the server is a worker, which takes one job for each request to /work.
use Mojolicious::Lite -signatures;
use Minion;

my $minion = Minion->new(Pg => $ENV{DATABASE_URL})->add_task(mail => sub { });
my $worker;

post '/enqueue' => sub ($c) {
  my $job = $c->req->json;
  $c->render(json => $minion->enqueue(mail => [$job->{text}], {priority => $job->{priority}, attempts => 3}));
};

post '/work' => sub ($c) {
  $worker //= $minion->worker->register;
  my $job = $worker->dequeue(0);
  $c->req->json->{fails} ? $job->fail('refused') : $job->finish('sent');
  $c->render(json => $job->id);
};

get '/job/:id' => sub ($c) { $c->render(json => $minion->job($c->param('id'))->info) };
get '/stats'   => sub ($c) { $c->render(json => $minion->stats) };

app->start;
