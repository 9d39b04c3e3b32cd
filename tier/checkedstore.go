package tier

import (
	"context"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// errOtherPublication means that another leader of this cluster has published since this one last
// checked.
var errOtherPublication = errors.New("the published state differs from the one known to this leader")

// checkedStore wraps the store for a sweep. Before each page it checks that this cluster owns the
// archive and that the publication on which the sweep relies is still the newest. Every listed object
// therefore predates any takeover and cannot be the new owner's work.
type checkedStore struct {
	objstore.Store
	owner    *ownerChecker
	manifest string // name of that publication, or empty
}

func (p *checkedStore) checkPublication(ctx context.Context) error {
	now, err := p.owner.checkRetrying(ctx)
	if err != nil {
		return err
	}
	if now.Manifest != p.manifest {
		return fmt.Errorf("%w: the published manifest is %q", errOtherPublication, now.Manifest)
	}
	return nil
}

func (p *checkedStore) List(ctx context.Context, prefix, after string, limit int) (objstore.Page, error) {
	if err := p.checkPublication(ctx); err != nil {
		return objstore.Page{}, err
	}
	return p.Store.List(ctx, prefix, after, limit)
}

func (p *checkedStore) Uploads(ctx context.Context, prefix string, after objstore.Upload, limit int,
) (objstore.UploadPage, error) {
	if err := p.checkPublication(ctx); err != nil {
		return objstore.UploadPage{}, err
	}
	return p.Store.Uploads(ctx, prefix, after, limit)
}
